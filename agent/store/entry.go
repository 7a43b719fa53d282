package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"

	"paceline/agent/cib"
)

// entry is one command in the log.
type entry struct {
	Version int        `json:"v"` // its format
	Change  cib.Change `json:"change"`
	Base    uint64     `json:"base,omitempty"` // 0, or the configuration's revision that the change was made on
	User    string     `json:"user,omitempty"`
	Message string     `json:"message,omitempty"`
	Time    int64      `json:"time,omitempty"`              // Unix milliseconds, by the proposer's clock
	Request string     `json:"request,omitempty"`           // reserved by format 1
	Secret  *Secret    `json:"secret,omitempty" format:"3"` // instead of Change
}

// versionError says that an entry or a snapshot is not for this version to interpret: applying must stop, because
// skipping it would make this node's state differ from the others'.
type versionError struct{ cause string }

func (e *versionError) Error() string { return e.cause }

// encodeEntry sets e.Version to the lowest format that can hold the entry, and encodes it in that format.
func encodeEntry(e *entry) ([]byte, error) {
	packed := *e
	packed.Change = mapChange(e.Change, packCause)
	packed.Version = formatOf(reflect.ValueOf(packed))
	e.Version = packed.Version
	data, err := json.Marshal(packed)
	if err != nil {
		return nil, fmt.Errorf("encode log entry: %w", err)
	}
	if len(data) > EntryMax {
		return nil, fmt.Errorf("log entry of %d bytes exceeds the limit of %d: %w", len(data), EntryMax, ErrTooLarge)
	}
	if _, err := decodeEntry(data); err != nil { // what goes in must come out on every node
		return nil, err
	}
	return data, nil
}

// decodeEntry reads an entry. A *versionError means that another version of this program wrote something that this one
// does not know; every other error means that the bytes are no entry to any version.
func decodeEntry(data []byte) (*entry, error) {
	var e entry
	strict := decodeStrictly(data, &e)
	if strict == nil && readable(e.Version) {
		e.Change = mapChange(e.Change, unpackCause)
		return &e, nil
	}
	if !json.Valid(data) {
		return nil, errors.New("decode log entry: not JSON")
	}
	mismatch, err := versionMismatch("log entry", data, strict)
	if err != nil {
		mismatch = fmt.Sprintf("log entry has an unreadable version: %v", err)
	}
	return nil, &versionError{mismatch}
}

// versionMismatch explains, by the version that data states, why a log entry or a snapshot was not decoded.
func versionMismatch(what string, data []byte, cause error) (string, error) {
	var head struct {
		Version int `json:"v"`
	}
	err := json.Unmarshal(data, &head)
	if !readable(head.Version) {
		return fmt.Sprintf("%s has version %d; this release supports versions up to %d", what, head.Version, Format), err
	}
	return fmt.Sprintf("%s of version %d: %v", what, head.Version, cause), err
}

// decodeStrictly refuses fields that it does not know: to drop one silently would be to apply another change than the
// one that was committed.
func decodeStrictly(data []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("more than one value")
	}
	return nil
}
