package ocftools

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/beevik/etree"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/server/status"
)

// cibFile answers from a CIB in a file, and writes changes back to it. Requests that need a running cluster go to the embedded
// daemon, which refuses them (see connect).
type cibFile struct {
	daemon
	path string
	root *etree.Element // nil until it is read; the file may be a pipe
}

// document returns a copy of the file's content.
func (f *cibFile) document() (*etree.Element, error) {
	if f.root == nil {
		root, err := readDocument(f.path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, fail(exitNoSuch, "the CIB file %s does not exist", f.path)
		}
		if err != nil {
			return nil, err
		}
		if root.Tag != "cib" || root.SelectElement("configuration") == nil {
			return nil, fail(exitConfig, "%s is not a CIB: expected <cib> with <configuration>", f.path)
		}
		f.root = root
	}
	return f.root.Copy(), nil
}

func readDocument(path string) (*etree.Element, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // only read
	return parseDocument(path, file)
}

// readInput reads a document of at most inputMax bytes.
func readInput(name string, r io.Reader) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, inputMax+1))
	if err != nil {
		return nil, fail(exitNoInput, "read %s: %v", name, err)
	}
	if len(b) > inputMax {
		return nil, fail(exitNoInput, "%s is larger than %d MiB", name, inputMax>>20)
	}
	return b, nil
}

// parseDocument reads XML, without the white space between elements.
func parseDocument(name string, r io.Reader) (*etree.Element, error) {
	b, err := readInput(name, r)
	if err != nil {
		return nil, err
	}
	d := etree.NewDocument()
	if err := d.ReadFromBytes(b); err != nil {
		return nil, fail(exitConfig, "%s: invalid XML: %v", name, err)
	}
	if d.Root() == nil {
		return nil, fail(exitConfig, "%s contains no XML", name)
	}
	d.Unindent()
	return d.Root(), nil
}

// writeDocument overwrites a file in place: callers such as pcs keep it open, and would not see a replacement.
func writeDocument(path string, root *etree.Element) error {
	if err := os.WriteFile(path, []byte(xmlText(root)), 0o600); err != nil {
		return fail(exitCannotCreate, "%v", err)
	}
	return nil
}

// edit changes the file, unless the result has defects that the file did not have. The epoch stays that of the configuration
// from which the file was saved, so that pushing the file fails if the cluster has changed since then.
func (f *cibFile) edit(change func(root *etree.Element) error) error {
	root, err := f.document()
	if err != nil {
		return err
	}
	if err := change(root); err != nil {
		return err
	}
	if xmlText(root) == xmlText(f.root) {
		return nil
	}
	conf := root.SelectElement("configuration")
	if conf == nil {
		return fail(exitConfig, "the change would leave %s without a configuration", f.path)
	}
	known := defects(f.root)
	for _, d := range defects(root) {
		if !slices.Contains(known, d) {
			return fail(exitConfig, "%s", d)
		}
	}
	if err := writeDocument(f.path, root); err != nil {
		return err
	}
	f.root = root
	return nil
}

// defects lists the errors in the structure of a document. The values of name-value pairs are not checked: the cluster does that when
// the document is pushed.
func defects(root *etree.Element) []string {
	root = root.Copy()
	for _, pair := range root.FindElements("//nvpair[@name]") {
		pair.CreateAttr("name", "#unchecked")
	}
	state, warnings, err := cibxml.DecodeString(xmlText(root))
	if err != nil {
		return []string{err.Error()}
	}
	var out []string
	for _, w := range warnings {
		out = append(out, w.Path+": "+w.Message)
	}
	for _, p := range cib.Errors(cib.Validate(state)) {
		out = append(out, p.Object+given(": ", p.Attribute)+": "+p.Message)
	}
	return out
}

// model decodes a document, and leaves out what the model cannot hold.
func model(root *etree.Element) (*cib.CIB, error) {
	state, _, err := cibxml.DecodeString(xmlText(root))
	if err != nil {
		return nil, fail(exitConfig, "%v", err)
	}
	return state, nil
}

func (f *cibFile) CIB(context.Context) (*api.CIBReply, error) {
	root, err := f.document()
	if err != nil {
		return nil, err
	}
	state, err := model(root)
	return &api.CIBReply{CIB: state}, err
}

func (f *cibFile) LastCIB(ctx context.Context) (*api.CIBReply, error) { return f.CIB(ctx) }

func (f *cibFile) Configuration(ctx context.Context, _ uint64) (*api.ConfigurationReply, error) {
	r, err := f.CIB(ctx)
	if err != nil {
		return nil, err
	}
	return &api.ConfigurationReply{Configuration: &r.CIB.Configuration}, nil
}

func (f *cibFile) Status(ctx context.Context) (*api.Status, error) {
	r, err := f.CIB(ctx)
	if err != nil {
		return nil, err
	}
	return statusOf(r.CIB), nil
}

// Health names this machine as the local node.
func (f *cibFile) Health(ctx context.Context) (*api.Health, error) {
	r, err := f.CIB(ctx)
	if err != nil {
		return nil, err
	}
	name, _ := r.CIB.Option("cluster-name")
	host, err := os.Hostname()
	return &api.Health{Node: host, Cluster: name}, err
}

// statusOf derives the status of a saved CIB.
func statusOf(state *cib.CIB) *api.Status {
	live := status.Live{Version: featureVersion}
	live.Quorum.Quorate, _ = cib.ParseBool(state.Header.HaveQuorum) // missing means no
	if n := state.NodeByID(state.Header.DCUUID); n != nil {
		live.Coordinator = n.Uname
	}
	now := time.Now()
	return status.Summarize(status.Snapshot{CIB: state}, live, status.PlanBySchedule(state, now), now)
}

// file returns the file that the call works on, or nil if it works on the cluster.
func (c *call) file() *cibFile {
	f, _ := c.daemon.(*cibFile)
	return f
}

// document returns the CIB that the call works on. With local, this node's copy will do.
func (c *call) document(local bool) (*etree.Element, error) {
	if f := c.file(); f != nil {
		return f.document()
	}
	var r *api.CIBReply
	var err error
	if local {
		r, err = c.daemon.LastCIB(c.ctx)
	}
	if !local || err == nil && r.Revision == 0 { // a node that holds no log asks the coordinator
		r, err = c.state()
	}
	if err != nil {
		return nil, err
	}
	return cibxml.Document(cibxml.Exported(r.CIB))
}
