package file

import (
	"testing"
	"time"

	"paceline/resources"
)

func TestStopNeedsNoParameters(t *testing.T) {
	agent := New(t.TempDir())
	params := map[string]string{"path": t.TempDir() + "/file", "content": "text"}
	for _, req := range []resources.Request{{Operation: resources.Start, Params: params}, {Operation: resources.Stop}} {
		req.Resource, req.Timeout = "x", time.Minute
		if res := agent.Run(t.Context(), req); res.Code != resources.OK {
			t.Errorf("%s: %+v", req.Operation, res)
		}
	}
}
