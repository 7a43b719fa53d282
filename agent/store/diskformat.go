package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/hashicorp/raft"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errChecksum = errors.New("checksum does not match")

// seal puts a checksum of key and value before the value, so that a value that is found under another key is damage too.
func seal(key, value []byte) []byte {
	sum := crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
	return append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(value)), sum), value...)
}

// unseal returns the value; it aliases the sealed bytes.
func unseal(key, sealed []byte) ([]byte, error) {
	if len(sealed) < 4 {
		return nil, errChecksum
	}
	value := sealed[4:]
	if crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value) != binary.BigEndian.Uint32(sealed) {
		return nil, errChecksum
	}
	return value, nil
}

func indexKey(index uint64) []byte { return encodeWords(index) }

// encodeLog gives the stored form of an entry: term, type, time, extensions with their length, data. The index is the key.
func encodeLog(l *raft.Log) []byte {
	b := make([]byte, 0, 8+1+8+4+len(l.Extensions)+len(l.Data))
	b = binary.BigEndian.AppendUint64(b, l.Term)
	b = append(b, byte(l.Type))
	var nanos int64
	if !l.AppendedAt.IsZero() {
		nanos = l.AppendedAt.UnixNano()
	}
	b = binary.BigEndian.AppendUint64(b, uint64(nanos))
	b = binary.BigEndian.AppendUint32(b, uint32(len(l.Extensions)))
	b = append(b, l.Extensions...)
	return append(b, l.Data...)
}

// decodeLog copies what it keeps: the bytes belong to a database transaction.
func decodeLog(index uint64, b []byte, l *raft.Log) error {
	const head = 8 + 1 + 8 + 4
	if len(b) < head {
		return fmt.Errorf("log entry has %d bytes, expected at least %d", len(b), head)
	}
	extensions := binary.BigEndian.Uint32(b[17:])
	if uint64(extensions) > uint64(len(b)-head) {
		return fmt.Errorf("log entry has %d bytes of extensions, but only %d remain", extensions, len(b)-head)
	}
	*l = raft.Log{Index: index, Term: binary.BigEndian.Uint64(b), Type: raft.LogType(b[8])}
	if nanos := int64(binary.BigEndian.Uint64(b[9:])); nanos != 0 {
		l.AppendedAt = time.Unix(0, nanos)
	}
	rest := b[head:]
	l.Extensions, l.Data = append([]byte(nil), rest[:extensions]...), append([]byte(nil), rest[extensions:]...)
	return nil
}

// position is a place in the log, ordered as raft orders logs: by term, then by index.
type position struct{ Term, Index uint64 }

func (p position) before(q position) bool {
	return p.Term < q.Term || p.Term == q.Term && p.Index < q.Index
}

func later(p, q position) position {
	if p.before(q) {
		return q
	}
	return p
}

// tail is written with every change of the log: what must be there, even if the entries are not.
type tail struct {
	first, last uint64 // 0, 0 when the log is empty
	lastTerm    uint64
	commit      uint64 // known to be committed when it was written; a lower bound
}

func (t tail) encode() []byte { return encodeWords(t.first, t.last, t.lastTerm, t.commit) }

func decodeTail(b []byte) (t tail, err error) {
	err = decodeWords("tail", b, &t.first, &t.last, &t.lastTerm, &t.commit)
	return t, err
}

// encodeWords gives the stored form of a list of numbers.
func encodeWords(words ...uint64) (b []byte) {
	for _, w := range words {
		b = binary.BigEndian.AppendUint64(b, w)
	}
	return b
}

// decodeWords reverses encodeWords. what names the value in the error.
func decodeWords(what string, b []byte, words ...*uint64) error {
	if len(b) != 8*len(words) {
		return fmt.Errorf("%s has %d bytes, expected %d", what, len(b), 8*len(words))
	}
	for i, w := range words {
		*w = binary.BigEndian.Uint64(b[8*i:])
	}
	return nil
}
