package resources

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

const mask = "***"

// Hide masks the request's secrets in a text for people. They may overlap or be escaped. It also masks what is left of one after the text was cut, or
// after an agent or a collector has masked another secret within it.
func (r *Request) Hide(text string) string {
	if text == "" || len(r.Earlier)+len(r.Secret) == 0 {
		return text
	}
	all := strings.Join(r.Earlier, "\n")
	for _, name := range r.Secret {
		all += "\n" + r.Params[name]
	}
	if strings.ContainsRune(all, utf8.RuneError) { // bytes that are not UTF-8 may have been replaced, here or in the text
		all += "\n" + strings.ReplaceAll(string([]rune(all)), string(utf8.RuneError), "\n")
	}
	if strings.Contains(all, `\`) { // the echo of some shells interprets a secret's backslashes
		all += "\n" + echoEscape.ReplaceAllString(all, "\n")
	}
	hidden := markSecrets(text, all)
	markEscaped(hidden, text, all)
	var out []byte
	for i := range hidden {
		if hidden[i] = hidden[i] || i > 0 && hidden[i-1] && text[i] == '*'; !hidden[i] {
			out = append(out, text[i])
		} else if !bytes.HasSuffix(out, []byte(mask)) {
			out = append(out, mask...)
		}
	}
	return string(out)
}

// markSecrets reports which bytes of a text belong to a line of all.
func markSecrets(text, all string) []bool {
	hidden, pieces := make([]bool, len(text)), piecesByEnds(text)
	for line := range strings.Lines(all) { // texts for people are one line; of a secret of several lines each is one
		if line = strings.TrimSpace(line); len(line) < SecretMin {
			continue
		}
		quoted := strconv.Quote(line) // messages may quote it, or collapse its white space
		for _, value := range slices.Compact([]string{strings.Join(strings.Fields(line), " "), line, quoted[1 : len(quoted)-1]}) {
			markSecret(hidden, text, value)
			for i := 0; len(pieces) > 0 && i+SecretMin <= len(value); i++ {
				for _, p := range pieces[value[i:i+SecretMin]] {
					for _, at := range []int{-i, p.to - p.from - SecretMin - i} {
						markAt(hidden[p.from:], text[p.from:p.to], value, at, p.from > 0 && p.to < len(text))
					}
				}
			}
		}
	}
	return hidden
}

// piece is the part of a text between two masks or cuts, or between one and an end of the text.
type piece struct{ from, to int }

// piecesByEnds indexes the pieces of a text by their first and by their last SecretMin bytes. Only a secret that contains those can have left
// a part there, so the cost of masking is not the product of pieces and secrets.
func piecesByEnds(text string) map[string][]piece {
	index, from := map[string][]piece{}, 0
	for part := range strings.SplitSeq(strings.ReplaceAll(text, "...", mask), mask) {
		if len(part) >= SecretMin && len(part) < len(text) {
			for _, end := range []string{part[:SecretMin], part[len(part)-SecretMin:]} {
				index[end] = append(index[end], piece{from, from + len(part)})
			}
		}
		from += len(part) + len(mask)
	}
	return index
}

// markSecret marks the bytes of text that belong to value, also to a part of at least SecretMin bytes that is cut off by the text's
// beginning or end.
func markSecret(hidden []bool, text, value string) {
	for at := SecretMin - len(value); at <= len(text)-SecretMin; at++ {
		if last := len(text) - len(value); at >= 0 && at < last {
			if i := strings.Index(text[at:], value); i >= 0 {
				at += i
			} else {
				at = last
			}
		}
		markAt(hidden, text, value, at, false)
	}
}

// markAt is markSecret for a value that begins at one offset, which may be negative. With inner, it may be cut off at both ends.
func markAt(hidden []bool, text, value string, at int, inner bool) {
	from, to := max(at, 0), min(at+len(value), len(text))
	if to-from >= SecretMin && text[from:to] == value[from-at:to-at] && (inner || at >= 0 || to-at == len(value)) {
		for i := from; i < to; i++ {
			hidden[i] = true
		}
	}
}

// HideIn is Hide for the texts of a result. ForcedStop stays, because the cluster reads it.
func (r *Request) HideIn(res Result) Result {
	why := strings.TrimPrefix(res.Reason, ForcedStop)
	res.Reason, res.Output = strings.TrimSuffix(res.Reason, why)+r.Hide(why), r.Hide(res.Output)
	return res
}
