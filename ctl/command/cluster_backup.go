package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/agent/sys/passphrase"
	"paceline/ctl/crm/draft"
	"paceline/ctl/render"
)

var clusterBackupCommand = command{
	path: "cluster backup", short: "save the configuration, secrets and certificates in an encrypted file", run: runClusterBackup, readsSecret: true,
	long: "The backup contains the configuration, the secrets, and each online node's files in /etc/paceline, except the cluster\n" +
		"key and paceline.json. It lacks access tokens, site membership and the files of remote nodes. It is encrypted with a\n" +
		"passphrase of at least 12 characters, from standard input or a prompt. The passphrase is stored nowhere, and the\n" +
		"backup cannot be restored without it. FILE must not exist, and gets mode 0600. Run the command on a cluster node.",
	args:     []arg{fileArg},
	examples: []string{"paceline cluster backup shop.backup", "paceline cluster backup shop.backup < passphrase.txt"},
}

var clusterRestoreCommand = command{
	path: "cluster restore", short: "restore a backup into a new cluster", run: runClusterRestore, readsSecret: true,
	long: "Restores the secrets, then the files of each node that has the same name as in the backup, then the configuration.\n" +
		"Services start immediately. Existing secrets and files are kept. A cluster that already has resources needs --yes,\n" +
		"because its configuration is replaced. The passphrase is read from standard input or a prompt.",
	args: []arg{fileArg}, flags: []flag{flagWaiting, flagDryRun, {name: "yes", alias: "y", usage: "replace the configuration even if it has resources"}, flagMessage, flagReplaceState},
	examples: []string{"paceline cluster restore shop.backup --dry-run", "paceline cluster restore shop.backup --wait"},
}

func runClusterBackup(in *invocation) error {
	file := in.arg(0)
	if file == "-" {
		return usagef("paceline cluster backup: FILE must be the name of a file")
	}
	if _, err := os.Lstat(file); err == nil {
		return refusedf("back up the cluster", "%s already exists", file).WithHint("choose another name")
	}
	phrase, err := readSecret(in, "Passphrase for the backup")
	if err != nil {
		return err
	}
	if err := passphrase.Check(phrase); err != nil {
		return usagef("paceline cluster backup: %v", err)
	}
	r, err := in.api.Backup(in.ctx, api.BackupRequest{Passphrase: phrase})
	if err != nil {
		return err
	}
	if err := writeNewFile(file, r.Data); err != nil {
		return fmt.Errorf("write the backup: %w", err)
	}
	printEach(in.Err, "warning: not in the backup: %s\n", r.Omitted)
	in.printf("saved the configuration, %s and %s in %s\n", render.Plural(r.Secrets, "secret"), render.Plural(r.Files, "file"), file)
	return nil
}

// writeNewFile creates a file that only its owner can read, and leaves none behind on failure.
func writeNewFile(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

func (in *invocation) readBackup(file string) (*api.Backup, error) {
	if file == "-" {
		return nil, usagef("paceline cluster restore: FILE must be the name of a file, because standard input has the passphrase")
	}
	data, err := in.readBytes(file, api.ReplyMax)
	if err != nil {
		return nil, err
	}
	if err := passphrase.Recognize(data); err != nil {
		return nil, unreadable(file, err)
	}
	phrase, err := readHidden(in, "Passphrase of "+file)
	if err != nil {
		return nil, err
	}
	if data, err = passphrase.Decrypt(phrase, data); err != nil {
		return nil, unreadable(file, err)
	}
	var b api.Backup
	if json.Unmarshal(data, &b) != nil || b.Configuration == nil { // the cause may quote a secret
		return nil, unreadable(file, errors.New("its content is invalid"))
	}
	return &b, nil
}

// runClusterRestore commits the configuration last: its resources need the rest, and until then the command can simply be repeated.
func runClusterRestore(in *invocation) error {
	file, dryRun := in.arg(0), in.isDryRun()
	if in.shadow() != "" {
		return usagef("paceline cluster restore changes the cluster itself, and cannot be used with a shadow copy")
	}
	b, err := in.readBackup(file)
	if err != nil {
		return err
	}
	in.printf("backup of cluster %s from %s\n", b.Cluster, b.Created.Local().Format(time.DateTime))
	current, err := in.committed()
	if err != nil {
		return err
	}
	if len(current.Configuration.Resources) > 0 && !in.c.Bool("yes") && !dryRun {
		effects := append([]string{"its configuration would be replaced"}, draft.ResourceStateChanges(current.Configuration, b.Configuration)...)
		return confirmf("restore "+file, "this cluster already has resources, and %s", strings.Join(effects, "; ")).
			WithHint("add --yes to confirm; --dry-run shows the full effect")
	}
	if err := in.restoreSecrets(b, dryRun); err != nil {
		return err
	}
	if err := in.restoreFiles(b, dryRun); err != nil {
		return err
	}
	for _, r := range settings.RemoteNodes(&cib.CIB{Configuration: *b.Configuration}) {
		if r.Guest == nil {
			in.note("in a new cluster, remote node " + r.Name + " must join again, with a token from `paceline node token`; if it has not, the restore gets it fenced")
		}
	}
	in.ctx = api.WithOccasion(in.ctx, api.Restoring)
	in.pendingSecrets = slices.Collect(maps.Keys(b.Secrets))
	return in.bringBack("restore "+file, draft.ForRestore(b.Configuration), true)
}

func (in *invocation) restoreSecrets(b *api.Backup, dryRun bool) error {
	existing, err := in.api.Secrets(in.ctx)
	if err != nil {
		return err
	}
	for _, name := range lists.SortedKeys(b.Secrets) {
		switch {
		case slices.ContainsFunc(existing.Secrets, func(s api.Secret) bool { return s.Name == name }):
			in.note("secret " + name + " already exists, and keeps its value")
		case dryRun:
			in.printf("would restore secret %s\n", name)
		default:
			if err := in.api.SetSecret(in.ctx, name, b.Secrets[name]); err != nil {
				return err
			}
			in.printf("restored secret %s\n", name)
		}
	}
	return nil
}

func (in *invocation) restoreFiles(b *api.Backup, dryRun bool) error {
	for _, node := range lists.SortedKeys(b.Files) {
		var request api.FilesRequest // without files, it only checks the node
		if !dryRun {
			request.Files = b.Files[node]
		}
		r, err := in.api.RestoreFiles(in.ctx, node, request)
		if hasCode(err, api.CodeNotFound) {
			fmt.Fprintf(in.Err, "warning: the files of %s are skipped, because it is offline or has not joined; repeat the command when it is online\n", node)
			continue
		}
		if err != nil {
			return err
		}
		if dryRun {
			for _, f := range b.Files[node] {
				in.printf("would restore file %s on %s, unless it exists\n", f.Path, node)
			}
		}
		for _, path := range r.Written {
			in.printf("restored %s on %s\n", path, node)
		}
		in.printNotes(r.Notes)
		for _, path := range r.Kept {
			in.note(path + " on " + node + " differs from the backup, and was kept")
		}
	}
	return nil
}
