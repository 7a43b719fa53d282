package bounded

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"
)

func TestWritersKeepTheirEnd(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 500 {
		limit := r.IntN(40)
		head, tail := Head{Max: limit}, Tail{Max: limit}
		var all bytes.Buffer
		for range r.IntN(30) {
			p := make([]byte, r.IntN(20))
			for i := range p {
				p[i] = byte(r.Uint32())
			}
			if _, err := io.MultiWriter(&all, &head, &tail).Write(p); err != nil {
				t.Fatal(err)
			}
		}
		kept := min(limit, all.Len())
		if !bytes.Equal(head.Data, all.Bytes()[:kept]) || !bytes.Equal(tail.Data, all.Bytes()[all.Len()-kept:]) || tail.Cut != (kept < all.Len()) {
			t.Fatalf("of %x: head %+v, tail %+v", all.Bytes(), head, tail)
		}
	}
}
