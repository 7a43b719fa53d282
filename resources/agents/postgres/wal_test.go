package postgres

import (
	"encoding/binary"
	"hash/crc32"
	"testing"
)

// A replica writes into recycled segments, so the rest of its last page can hold old records with valid checksums.
func TestOldRecordsAreNotWAL(t *testing.T) {
	const begin, first = 5 << 20, 5<<20 + longPageHeader
	page := make([]byte, 8192)
	binary.NativeEndian.PutUint64(page[8:], begin)
	for i, previous := range []uint64{0, first, first + recordHeader - 1<<20} {
		record := page[longPageHeader+i*recordHeader:]
		binary.NativeEndian.PutUint32(record, recordHeader)
		binary.NativeEndian.PutUint64(record[8:], previous)
		binary.NativeEndian.PutUint32(record[recordChecksumAt:], crc32.Checksum(record[:recordChecksumAt], castagnoli))
	}
	if end := (walFiles{segment: 1 << 20, page: 8192}).end(first, func(LSN) []byte { return page }); end != first+2*recordHeader {
		t.Errorf("the WAL ends at %v", end)
	}
}
