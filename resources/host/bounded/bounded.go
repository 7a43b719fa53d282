// Package bounded limits how long a program runs, and how much of its output is kept.
package bounded

// Head keeps the first Max bytes that are written to it.
type Head struct {
	Max  int
	Data []byte
}

func (h *Head) Write(p []byte) (int, error) {
	h.Data = append(h.Data, p[:min(len(p), h.Max-len(h.Data))]...)
	return len(p), nil
}

// Tail keeps the last Max bytes that are written to it.
type Tail struct {
	Max  int
	Data []byte
	Cut  bool // earlier bytes were dropped
}

func (t *Tail) Write(p []byte) (int, error) {
	if t.Data = append(t.Data, p...); len(t.Data) > t.Max {
		t.Data, t.Cut = t.Data[len(t.Data)-t.Max:], true // a later append releases the rest
	}
	return len(p), nil
}
