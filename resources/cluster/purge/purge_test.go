package purge

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

var begin = time.UnixMilli(1_000)

func TestHits(t *testing.T) {
	for path, pages := range map[string]string{
		"/":                 "/ /a /a/b?c=1",
		"/news/":            "//news/2 /news//2 /a/../news/2 /./news/ /news/. /%6Eews/100% /news/../a /news/ /news/1 /news/1?x=/2 !/news !/newsletter/ !/old/news/",
		"/news/1":           "//news//1 /news/1 /news/1?x=2 !/news/1/ !/news/11",
		"/a?x=1":            "/a?x=1 !/a !/a?x=12",
		"/f\u00fcr/":        "/f%C3%BCr/a /f\u00fcr/a",
		"/f%c3%bcr/a":       "/f%C3%BCr/a",
		"/find?q=caf\u00e9": "/find?q=caf%C3%A9 //find?q=caf%c3%a9 !/find?q=cafe",
		"/find?q=a b":       "/find?q=a+b /find?q=a%20b",
		"/a%2Ab":            "/a*b !/ab",
		"/100%/really":      "/100%/really",
	} {
		for page := range strings.FieldsSeq(pages) {
			page, not := strings.CutPrefix(page, "!")
			if Hits(path, page) == not {
				t.Errorf("%s hits %s: %v", path, page, !not)
			}
		}
	}
}

func TestCheck(t *testing.T) {
	for path, fine := range map[string]bool{"/": true, "/a b": true, "": false, "a": false, "http://x/": false, "/a\nb": false, "/" + strings.Repeat("a", PathMax): false} {
		if err := Check(path); (err == nil) != fine {
			t.Errorf("%.20q: %v", path, err)
		}
	}
}

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"/news/*": "/news/", "/*": "/", "/a#top": "/a", "/a?b=%2A": "/a?b=%2A", "/news*": "", "/*.jpg": "", "/a/*/b/*": "", "/a?b=/*": "", "*": "",
	} {
		if got, err := Parse(text); got != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q, %v; want %q", text, got, err, want)
		}
	}
}

// An accepted path matches its own page, also with a doubled slash, and / matches everything.
func FuzzParse(f *testing.F) {
	for _, text := range []string{"/", "/a/*", "/a/../b/.", "/%", "/%2f%2F?%zz+#x", "/a%3Fb?"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if path, err := Parse(text); err == nil && (Check(path) != nil || !Hits(path, path) || !Hits(path, "/"+path) || !Hits("/", path)) {
			t.Errorf("%q is parsed as %q", text, path)
		}
	})
}

// Caches are away for a while, again and again; resources are made anew. What a cache has is never a page that was purged after it was taken in.
func TestNoCacheMissesAnOrder(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		var o Orders
		var done Done
		pages := map[string]bool{}
		for step := range 400 {
			path := fmt.Sprintf("/%d", r.IntN(300))
			if r.IntN(50) == 0 {
				path = "/" + strings.Repeat("x", PathMax-1)
			}
			o = o.Add(path, "", begin.Add(time.Duration(step)))
			purged := path
			if r.IntN(3) == 0 || step%150 == 149 { // the cache is there
				paths, all := o.After(done)
				for page := range pages {
					for _, p := range paths {
						if all || Hits(p, page) {
							delete(pages, page)
						}
					}
				}
				if all {
					clear(pages)
				}
				if pages[purged] {
					t.Fatalf("%s is still there, after %+v", purged, o)
				}
				done = o.Done()
				pages[fmt.Sprintf("/%d", r.IntN(300))] = true
			}
			if len(o.Kept) > keptMax || o.Kept[len(o.Kept)-1].Number != o.Last {
				t.Fatalf("%d orders are kept, up to %d of %d", len(o.Kept), o.Kept[len(o.Kept)-1].Number, o.Last)
			}
		}
	}
}

func TestWhenACacheIsEmptied(t *testing.T) {
	var o, other Orders
	for range 3 {
		o = o.Add("/a", "", begin)
	}
	for range keptMax + 1 {
		other = other.Add("/b", "", begin.Add(time.Hour))
	}
	for _, x := range []struct {
		o     Orders
		done  Done
		paths int
		all   bool
	}{
		{Orders{}, Done{}, 0, false}, {Orders{}, o.Done(), 0, false}, {o, Done{}, 3, false}, {o, Done{o.Since, 2}, 1, false}, {o, o.Done(), 0, false},
		{o, Done{o.Since, 9}, 0, true}, {o, Done{5, 1}, 0, true}, {other, Done{}, 0, true}, {other, Done{other.Since, 1}, keptMax, false}, {other, o.Done(), 0, true},
	} {
		if paths, all := x.o.After(x.done); len(paths) != x.paths || all != x.all {
			t.Errorf("after %+v of %d: %d paths, all %v", x.done, x.o.Last, len(paths), all)
		}
	}
}

// Hits is Covers for a single comparison.
func Hits(path, page string) bool { return Locate(path).Covers(Locate(page)) }
