package postgres

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/sys/lists"
)

// Record is the cluster's committed state of one database. The zero value means that it was never initialized.
type Record struct {
	Version int    // increases with every change, so that no text is ever committed twice
	System  string // PostgreSQL's system identifier; "" before initialization
	Primary string // node that was promoted last, or initializes the database; "" in a standby cluster (standby.go)
	// Copies are the nodes that have every acknowledged write, sorted: one of them may be promoted.
	Copies []string
	// Quorum weakens Copies: each acknowledged write may be missing on one replica (quorum.go).
	Quorum quorumState
	// Members are the nodes that received the data, sorted: unreadable data in their directory was a copy.
	Members []string
	// Found is the data that nodes had before the cluster had a database.
	Found map[string]Found
}

// Found identifies a database and its WAL position.
type Found struct {
	System   string
	Timeline int
	Written  LSN
}

// LSN is a position in the write-ahead log.
type LSN uint64

// ParseLSN reads a position as PostgreSQL writes it, as in 16/B374D848.
func ParseLSN(s string) (LSN, error) {
	high, low, ok := strings.Cut(s, "/")
	h, err := strconv.ParseUint(high, 16, 32)
	l, err1 := strconv.ParseUint(low, 16, 32)
	if !ok || err != nil || err1 != nil {
		return 0, fmt.Errorf("invalid WAL position %q", s)
	}
	return LSN(h<<32 | l), nil
}

func (l LSN) String() string { return fmt.Sprintf("%X/%X", uint64(l)>>32, uint32(l)) }

// ParseRecord parses a committed text. An unknown field is an error: it comes from a later release, and may impose unknown rules.
func ParseRecord(text string) (Record, error) {
	var r Record
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		var err error
		switch {
		case name == "version":
			r.Version, err = strconv.Atoi(value)
		case name == "system":
			r.System = value
		case name == "primary":
			r.Primary = value
		case name == "copies":
			r.Copies = strings.Split(value, ",")
		case name == "quorum" && (value == string(quorumOpen) || value == string(quorumSealed)):
			r.Quorum = quorumState(value)
		case name == "members":
			r.Members = strings.Split(value, ",")
		case strings.HasPrefix(name, "found."):
			err = r.parseFound(strings.TrimPrefix(name, "found."), value)
		default:
			err = fmt.Errorf("unknown field %q", name)
		}
		if err != nil {
			return Record{}, fmt.Errorf("read the cluster's record of the database: %w", err)
		}
	}
	return r, nil
}

func (r *Record) parseFound(node, value string) error {
	parts := strings.SplitN(value, ":", 3)
	if len(parts) != 3 {
		return fmt.Errorf("invalid database description %q", value)
	}
	timeline, err := strconv.Atoi(parts[1])
	if err != nil {
		return err
	}
	written, err := ParseLSN(parts[2])
	if err != nil {
		return err
	}
	if r.Found == nil {
		r.Found = map[string]Found{}
	}
	r.Found[node] = Found{parts[0], timeline, written}
	return nil
}

// String is the text that is committed.
func (r Record) String() string {
	if r.Version == 0 {
		return ""
	}
	words := []string{fmt.Sprintf("version=%d", r.Version)}
	if r.System != "" {
		words = append(words, "system="+r.System)
	}
	if r.Primary != "" {
		words = append(words, "primary="+r.Primary)
	}
	if len(r.Copies) > 0 {
		words = append(words, "copies="+strings.Join(r.Copies, ","))
	}
	if r.Quorum != noQuorum {
		words = append(words, "quorum="+string(r.Quorum))
	}
	if len(r.Members) > 0 {
		words = append(words, "members="+strings.Join(r.Members, ","))
	}
	for _, node := range r.nodesWithData() {
		f := r.Found[node]
		words = append(words, fmt.Sprintf("found.%s=%s:%d:%v", node, f.System, f.Timeline, f.Written))
	}
	return strings.Join(words, " ")
}

// nodesWithData returns the keys of Found, sorted.
func (r Record) nodesWithData() []string { return slices.Sorted(maps.Keys(r.Found)) }

// with returns the next version, with change applied. It does not modify r. A change of Copies ends quorum commit, so each node of
// the new set must have every acknowledged write.
func (r Record) with(change func(*Record)) Record {
	found, copies := r.Found, r.Copies
	r.Found = map[string]Found{}
	maps.Copy(r.Found, found)
	r.Copies, r.Members = slices.Clone(r.Copies), slices.Clone(r.Members)
	r.Version++
	change(&r)
	r.Members = append(r.Members, r.Copies...)
	for _, list := range []*[]string{&r.Copies, &r.Members} {
		*list = lists.SortUnique(*list)
	}
	if !slices.Equal(copies, r.Copies) {
		r.Quorum = noQuorum
	}
	return r
}

// Has reports whether a node has every acknowledged write.
func (r Record) Has(node string) bool { return slices.Contains(r.Copies, node) }
