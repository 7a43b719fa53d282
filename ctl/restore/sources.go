package restore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"paceline/resources/host/statefile"
)

// checkSource fails if the backup is obviously not there.
func (r *Restore) checkSource(ctx context.Context) error {
	if r.Archive != "" {
		if err := r.sh(ctx, fmt.Sprintf("%s cannot read the archive %s", r.User, r.Archive), `test -d "$1" -a -r "$1"`, r.Archive); err != nil {
			return err
		}
	}
	switch {
	case r.Stanza != "":
		return r.sh(ctx, "pgBackRest has no backup for stanza "+r.Stanza,
			`pgbackrest --stanza="$1" --output=json info | grep -q '"label"'`, r.Stanza)
	case r.BaseBackup == "":
		return nil
	case r.InPlace:
		return errors.New("a base backup needs an empty directory; use --command to empty and fill it in place")
	}
	return r.sh(ctx, fmt.Sprintf("%s has no base backup that %s can read", r.BaseBackup, r.User),
		`cd "$1"; test -r backup_label || ls base.tar* >/dev/null 2>&1`, r.BaseBackup)
}

// fetch copies the backup into the data directory.
func (r *Restore) fetch(ctx context.Context) error {
	switch {
	case r.Command != "":
		return r.sh(ctx, "run the restore command", r.Command)
	case r.Stanza != "":
		args := []string{"--stanza=" + r.Stanza, "--pg1-path=" + r.DataDir, "--log-level-console=info"}
		if wal, linked := r.links["pg_wal"]; linked {
			args = append(args, "--link-map=pg_wal="+wal)
		}
		if r.InPlace {
			args = append(args, "--delta")
		}
		if !r.Target.IsZero() {
			args = append(args, "--type=time", "--target="+r.targetText(), "--target-action=promote")
		}
		if r.Timeline != 0 {
			args = append(args, fmt.Sprintf("--target-timeline=%d", r.Timeline))
		}
		return r.sh(ctx, "run pgbackrest restore", `exec pgbackrest "$@" restore`, args...)
	}
	unpack := r.unpackTar
	if exists(filepath.Join(r.BaseBackup, "backup_label")) {
		unpack = r.copyPlain
	}
	if err := unpack(ctx); err != nil {
		return err
	}
	if wal, linked := r.links["pg_wal"]; linked {
		return r.sh(ctx, "move pg_wal", `cd "$DIR"; cp -RT pg_wal "$1"; rm -r pg_wal; ln -s "$1" pg_wal`, wal)
	}
	return nil
}

// copyPlain copies a backup in plain format. Its links lead into the backup, so what they point to is copied, too.
func (r *Restore) copyPlain(ctx context.Context) error {
	err := r.sh(ctx, "copy the base backup", `cp -RT "$1" "$DIR"; cd "$DIR"; if [ -L pg_wal ]; then rm pg_wal; cp -RH "$1/pg_wal" pg_wal; fi`, r.BaseBackup)
	if err != nil {
		return err
	}
	links, err := fs.Glob(os.DirFS(r.BaseBackup), "pg_tblspc/*")
	if err != nil {
		return err
	}
	for _, name := range links {
		source, err := filepath.EvalSymlinks(filepath.Join(r.BaseBackup, name))
		if err != nil {
			return err
		}
		location, known := r.links[name]
		if !known || location == source {
			return fmt.Errorf("cannot determine where %s of the backup belongs; restore it with --command, or use a backup in tar format",
				name)
		}
		if err := r.sh(ctx, "copy "+name, `cp -RT "$1" "$2"; ln -sfn "$2" "$DIR/$3"`, source, location, name); err != nil {
			return err
		}
	}
	return nil
}

// unpackTar extracts a backup in tar format, and each tablespace at the location that its tablespace_map names.
func (r *Restore) unpackTar(ctx context.Context) error {
	err := r.sh(ctx, "extract the base backup", `tar -xf "$1"/base.tar* -C "$DIR"; for f in "$1"/pg_wal.tar*; do [ ! -e "$f" ] || tar -xf "$f" -C "$DIR/pg_wal"; done`, r.BaseBackup)
	if err != nil {
		return err
	}
	spaces, err := os.ReadFile(filepath.Join(r.DataDir, "tablespace_map"))
	if statefile.IsFailure(err) {
		return err
	}
	for line := range strings.Lines(string(spaces)) {
		oid, location, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		script := `mkdir -p "$3"; [ -z "$(ls -A "$3")" ] || { echo "$3 is not empty" >&2; exit 1; }; tar -xf "$1/$2".tar* -C "$3"`
		if err := r.sh(ctx, "extract tablespace "+oid, script, r.BaseBackup, oid, location); err != nil {
			return err
		}
	}
	return nil
}
