package purge

import (
	"encoding/hex"
	"errors"
	"path"
	"strings"
)

// Parse converts a path as an operator writes it to that of an order. It drops a fragment, which browsers never send, and the * of /news/*.
func Parse(text string) (string, error) {
	if err := Check(text); err != nil {
		return "", err
	}
	text, _, _ = strings.Cut(text, "#")
	if strings.HasSuffix(text, "/*") && !strings.Contains(text, "?") {
		text = strings.TrimSuffix(text, "*")
	}
	if strings.Contains(text, "*") {
		return "", errors.New("* is supported only at the end, after a slash; write a literal * as %2A")
	}
	return text, nil
}

// Location is a path and query in the form in which they are compared. Spellings that a server may treat as one page are equal, because
// removing a page too many is harmless.
type Location struct {
	written  string // the decoded path
	path     string // also without repeated slashes and dot segments
	query    string
	hasQuery bool
}

// Locate normalizes the path of an order, or the path and query of a page.
func Locate(text string) Location {
	written, query, hasQuery := strings.Cut(text, "?")
	l := Location{written: unescape(written), query: strings.ReplaceAll(unescape(query), "+", " "), hasQuery: hasQuery}
	l.path = path.Clean(l.written)
	if last := l.written[strings.LastIndexByte(l.written, '/')+1:]; l.path != "/" && (last == "" || last == "." || last == "..") {
		l.path += "/"
	}
	return l
}

// Covers reports whether an order's path matches a page. A path matches with any query, one that ends in / also everything below it, and
// one with a query only with that query.
func (l Location) Covers(page Location) bool {
	switch {
	case l.hasQuery:
		return page.hasQuery && l.path == page.path && l.query == page.query
	case strings.HasSuffix(l.path, "/"):
		return strings.HasPrefix(page.path, l.path) || strings.HasPrefix(page.written, l.path)
	}
	return l.path == page.path
}

// unescape decodes percent-encoding, and keeps a % that begins none.
func unescape(text string) string {
	if !strings.Contains(text, "%") {
		return text
	}
	out := make([]byte, 0, len(text))
	for i := 0; i < len(text); i++ {
		if text[i] == '%' && i+2 < len(text) {
			if decoded, err := hex.AppendDecode(out, []byte(text[i+1:i+3])); err == nil {
				out, i = decoded, i+2
				continue
			}
		}
		out = append(out, text[i])
	}
	return string(out)
}
