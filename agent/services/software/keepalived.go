package software

import (
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"paceline/resources/host/statefile"
)

const (
	keepalivedDefault = "/etc/keepalived/keepalived.conf"
	// filesMax and fileMax bound what is read of a configuration and its includes.
	filesMax = 256
	fileMax  = 1 << 20
)

// keepalivedFile returns the configuration file that a command line names; dir is the working directory.
func keepalivedFile(args []string, dir string) string {
	file := keepalivedDefault
	for i, arg := range args {
		switch {
		case (arg == "-f" || arg == "--use-file") && i+1 < len(args):
			file = args[i+1]
		case strings.HasPrefix(arg, "--use-file="):
			file = strings.TrimPrefix(arg, "--use-file=")
		case strings.HasPrefix(arg, "-f") && len(arg) > 2:
			file = arg[2:]
		}
	}
	if filepath.IsAbs(file) {
		return file
	}
	return filepath.Join(dir, file)
}

// keepalivedAddresses returns the virtual IPs of a configuration file and of those that it includes.
func keepalivedAddresses(root, file string) []string {
	var p keepalivedParser
	files := 0
	var read func(path string)
	read = func(path string) {
		if files++; files > filesMax {
			return
		}
		p.parse(readFile(path), func(pattern string) {
			base := root
			if !filepath.IsAbs(pattern) {
				base = filepath.Dir(path)
			}
			matches, _ := filepath.Glob(filepath.Join(base, pattern)) // a malformed pattern includes nothing
			for _, m := range matches {
				read(m)
			}
		})
	}
	read(filepath.Join(root, file))
	return p.addresses
}

// readFile returns the text of a regular file; empty if it cannot be read.
func readFile(path string) string {
	if !statefile.IsRegular(path) {
		return ""
	}
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, fileMax)) // what was read before an error still counts
	return string(text)
}

// keepalivedParser collects the addresses of virtual_ipaddress blocks. Conditional lines (@host) count for every host.
type keepalivedParser struct {
	inside    bool
	variables map[string]string
	addresses []string
}

var braces = strings.NewReplacer("{", " { ", "}", " } ")

func (p *keepalivedParser) parse(text string, include func(pattern string)) {
	for line := range strings.Lines(text) {
		if at := strings.IndexAny(line, "#!"); at >= 0 {
			line = line[:at]
		}
		line = strings.TrimSpace(line)
		if name, value, ok := strings.Cut(line, "="); ok && strings.HasPrefix(name, "$") {
			if p.variables == nil {
				p.variables = map[string]string{}
			}
			p.variables[strings.TrimSpace(name[1:])] = strings.TrimSpace(value)
			continue
		}
		line = os.Expand(line, func(name string) string { return p.variables[name] })
		words := slices.DeleteFunc(strings.Fields(braces.Replace(line)), func(w string) bool { return w[0] == '@' })
		if len(words) > 1 && strings.HasPrefix(words[0], "include") {
			include(strings.Trim(words[1], `"`))
			continue
		}
		p.line(words)
	}
}

// line takes the first address of a line inside a block; later ones are its broadcast or peer address.
func (p *keepalivedParser) line(words []string) {
	taken := false
	for _, word := range words {
		text, _, _ := strings.Cut(word, "/")
		switch a, err := netip.ParseAddr(text); {
		case word == "virtual_ipaddress" || word == "virtual_ipaddress_excluded":
			p.inside, taken = true, false
		case word == "}":
			p.inside = false
		case p.inside && !taken && err == nil:
			p.addresses, taken = append(p.addresses, a.WithZone("").String()), true
		}
	}
}
