package resources

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
)

// Output with many dots has many pieces, at each of which a secret may have been cut.
func BenchmarkHideInAJobLog(b *testing.B) {
	var req Request
	for range 7 {
		key := "test" // as at the end of each piece
		for len(key) < 3000 {
			key += rand.Text()
		}
		req.Earlier = append(req.Earlier, key)
	}
	for _, dots := range []string{"___", "...", `"\"`} {
		var text strings.Builder
		for i := 0; text.Len() < 1<<20; i++ {
			fmt.Fprintf(&text, "test%d%sok\n", i, dots)
		}
		b.Run(dots, func(b *testing.B) {
			for b.Loop() {
				req.Hide(text.String())
			}
		})
	}
}
