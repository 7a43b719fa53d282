package facts

import (
	"reflect"
	"testing"
	"time"

	"paceline/agent/cib"
)

func stores[T any](t *testing.T, f Fact[T], value T, name, text string) {
	t.Helper()
	st := &cib.NodeState{ID: "1", Attributes: []cib.NVSet{{Pairs: []cib.NVPair{{Name: name, Value: text}}}}}
	if got := f.Of(st); !reflect.DeepEqual(got, value) {
		t.Errorf("%s=%q reads as %+v", name, text, got)
	}
	if f.Update(st, value) != nil || f.Update(&cib.NodeState{}, value) == nil || f.Has(nil) {
		t.Errorf("%+v is stored as %q, want %q", value, f.encode(value), text)
	}
}

// Releases read each other's records.
func TestStoredFormats(t *testing.T) {
	stores(t, Restart, Daemon{"b1", "i2"}, "#restart", "b1 i2")
	stores(t, Awaited, "i2", "#awaited", "i2")
	stores(t, Stranded, true, "#stranded", "true")
	stores(t, Readdressed, true, "#readdressed", "true")
	stores(t, KnownCall.For("db"), 17, "#known-call-db", "17")
	stores(t, PresumedDead, 27*time.Second, "#presumed-dead-ms", "27000")
	stores(t, Armed, true, "#watchdog-armed", "true")
	stores(t, Machine, "serial=S3", "#machine", "serial=S3")
	stores(t, Confirmers, []string{"0a", "1b"}, "#fenced-by", "0a 1b")
	stores(t, Survivor, "b1", "#fence-survivor", "b1")
	stores(t, OffAsked, 99000, "#off-asked", "99000")
	stores(t, RequeryUntil.For("0a"), 99, "#requery-until:0a", "99")
	stores(t, Match.For("ipmi"), "serial=S", "#machine-match:ipmi", "serial=S")
	stores(t, Unidentified.For("0a"), "no reply", "#unidentified:0a", "no reply")
	stores(t, Releasing, true, "#watchdog-releasing", "true")
	stores(t, PillSet, "s1", "#sbd-set", "s1")
	stores(t, Pill, PillReader{"b1", 10 * time.Second}, "#sbd", "b1 10000")
	stores(t, Grace, GracePeriod{Bound: 7 * time.Second}, "#grace-ms", "0 7000 0")
	stores(t, Trusted, []string{"0a", "1b"}, "#power-seen", "0a 1b")
	stores(t, WrongDevice.For("0a"), "it is off", "#wrong-device:0a", "it is off")
	stores(t, Check.For("bmc:n1"), CheckResult{Digest: "0a"}, "#fence-check:bmc:n1", "0a")
	stores(t, Check.For("bmc:n1"), CheckResult{"0a", "no route"}, "#fence-check:bmc:n1", "0a no route")
	stores(t, PowerOn, PendingOn{time.Unix(99, 0), []string{"a", "b"}, true, "no route"}, "#power-on", "99 a+b true no route")
	stores(t, Powering.For("on:3.4.1"), PowerOrder{"n1", "bmc", time.Minute, "id-2"}, "#powering-on:3.4.1", "n1 bmc 1m0s id-2")
}

// settles checks that rewriting a record comes to an end. Otherwise the coordinator would commit forever.
func settles[T any](t *testing.T, f Fact[T], text string) {
	t.Helper()
	rewritten := text
	for range len(text) + 4 {
		before := rewritten
		if rewritten = f.encode(f.Decode(before)); rewritten == before {
			return
		}
	}
	t.Errorf("%s=%q keeps changing", f.Name, text)
}

func FuzzDecode(f *testing.F) {
	for _, text := range []string{"", " ", "b1 10000", "0 7000 0", "99 a+b true no route", "99 + x", "n1 bmc 1m0s"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		settles(t, Restart, text)
		settles(t, Pill, text)
		settles(t, Grace, text)
		settles(t, Check, text)
		settles(t, PowerOn, text)
		settles(t, Powering, text)
	})
}
