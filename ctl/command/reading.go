package command

import (
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/ulikunitz/xz"

	"paceline/agent/api"
	"paceline/agent/sys/encoding"
)

// readFile reads a file, or standard input for "-", decompresses it if needed, and converts it to UTF-8.
func (in *invocation) readFile(name string) ([]byte, error) {
	return in.readText(name, configurationMax)
}

// readText is readFile with a limit of its own, in bytes.
func (in *invocation) readText(name string, most int) ([]byte, error) {
	raw, err := in.readBytes(name, most)
	if err != nil {
		return nil, err
	}
	return plainText(name, raw, most)
}

func (in *invocation) readBytes(name string, most int) ([]byte, error) {
	if name == "-" {
		return readAll("standard input", in.In, most)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readAll(name, f, most)
}

func readAll(name string, r io.Reader, most int) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, int64(most)+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	if len(b) > most {
		limit, unit := most>>20, "MiB"
		if limit == 0 {
			limit, unit = most>>10, "KiB"
		}
		return nil, fmt.Errorf("read %s: it is larger than %d %s", name, limit, unit)
	}
	return b, nil
}

// compressions identifies compression formats by their magic bytes.
var compressions = []struct {
	begins, name string
	open         func(io.Reader) (io.Reader, error) // nil if unsupported
}{
	{"BZh", "bzip2", func(r io.Reader) (io.Reader, error) { return bzip2.NewReader(r), nil }},
	{"\x1f\x8b", "gzip", func(r io.Reader) (io.Reader, error) { return gzip.NewReader(r) }},
	{"\xfd7zXZ\x00", "xz", func(r io.Reader) (io.Reader, error) { return xz.NewReader(r) }},
	{"\x28\xb5\x2f\xfd", "zstd", nil},
	{"PK\x03\x04", "zip", nil},
}

// plainText unpacks and decodes what was read from a file.
func plainText(name string, b []byte, most int) ([]byte, error) {
	name = nameOf(name)
	for _, p := range compressions {
		if !bytes.HasPrefix(b, []byte(p.begins)) {
			continue
		}
		if p.open == nil {
			return nil, invalidf("read "+name, "%s compression is not supported", p.name).WithHint("decompress the file first")
		}
		r, err := p.open(bytes.NewReader(b))
		if err != nil {
			return nil, invalidf("read "+name, "corrupt %s data: %v", p.name, err)
		}
		if b, err = readAll(name, r, most); err != nil {
			return nil, invalidf("", "%v (compressed with %s)", err, p.name)
		}
		break
	}
	text, err := encoding.Decode(b)
	if wrong, ok := errors.AsType[*encoding.Error](err); ok {
		e := invalidf("read "+name, "it is not valid UTF-8").WithHint("nothing was changed")
		e.Problems = []api.Problem{{
			Name: "encoding", Severity: api.SeverityError, Object: fmt.Sprintf("%s:%d:%d", name, wrong.Line, wrong.Column),
			What: wrong.Message, Hint: wrong.Hint,
		}}
		return nil, e
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return text, nil
}
