package controller

import (
	"encoding/binary"
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"paceline/resources/agents/dlm/plock"
)

// The values are those of Linux 6.1.
func TestRecoveryStatus(t *testing.T) {
	for status, want := range map[uint32][2]bool{0x00: {}, 0x01: {}, 0x03: {true}, 0x05: {true}, 0x55: {true, true}, 0x7f: {true}, 0xff: {true, true}} {
		if r := recovery(status, 0); r.Reached != (status != 0) || r.Contact != want[0] || r.Done != want[1] {
			t.Errorf("%#x: got %+v", status, r)
		}
	}
}

func TestParseEvent(t *testing.T) {
	const event = "offline@/kernel/dlm/files\x00ACTION=offline\x00SUBSYSTEM=dlm\x00LOCKSPACE=files\x00"
	if space, online, ok := parseEvent(event); space != "files" || online || !ok {
		t.Errorf("got %q, %v, %v", space, online, ok)
	}
	for _, other := range []string{event + "SYNTH_UUID=0\x00", "online@/devices/system/cpu/cpu1\x00ACTION=online\x00SUBSYSTEM=cpu\x00"} {
		if _, _, ok := parseEvent(other); ok {
			t.Errorf("%q counts as an event", other)
		}
	}
}

// A leave would free the node's locks without a replay of its journal.
func TestWithdrawalIsNotALeave(t *testing.T) {
	for flag, fails := range map[string]bool{"": false, "RELEASE_RECOVER=0\x00": false, "RELEASE_RECOVER=1\x00": true} {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		_, err = w.WriteString("offline@/kernel/dlm/files\x00ACTION=offline\x00SUBSYSTEM=dlm\x00" + flag + "LOCKSPACE=files\x00")
		if _, _, got := (&linux{events: r}).NextEvent(); (got != nil) != fails {
			t.Errorf("with %q, the error is %v", flag, got)
		}
		if err := errors.Join(err, r.Close(), w.Close()); err != nil {
			t.Fatal(err)
		}
	}
}

// The kernel finds the call that an answer belongs to by its fields.
func TestAnswerRepeatsTheCall(t *testing.T) {
	r := record{Version: [3]uint32{1, 2}, Op: opLock, Exclusive: 1, Wait: 1, PID: 5, Space: 6, Inode: 7, Start: 8, End: 9, Owner: 10}
	var b [plock.RecordSize]byte
	if n, err := binary.Encode(b[:], binary.NativeEndian, r); err != nil || n != len(b) {
		t.Fatal(n, err)
	}
	call := parseCall(b)
	if want := (plock.Lock{Inode: 7, Owner: 10, PID: 5, Start: 8, End: 9, Mode: plock.Exclusive}); call.Kind != plock.WaitLock || call.Lock != want {
		t.Errorf("got %+v", call)
	}
	r.Result = -int32(unix.EINTR)
	if got := decode([plock.RecordSize]byte(formatAnswer(plock.Answer{Call: call, Result: plock.Interrupted}))); got != r {
		t.Errorf("got %+v, want %+v", got, r)
	}
}
