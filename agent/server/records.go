package server

import (
	"context"
	"net/http"

	"paceline/agent/api"
	"paceline/agent/invariants"
	"paceline/fencing/bmc"
)

// Records are a remote node's local logs and traces; the methods are those of Diagnostics and Jobs.
type Records interface {
	Logs
	Report(ctx context.Context, span api.ReportSpan) ([]api.ReportFile, error)
	Traces(ctx context.Context, resource, file string) ([]api.TraceFile, error)
	JobLog(ctx context.Context, job, log string) (string, error)
	AuditPart(ctx context.Context) (*invariants.Part, error)
}

// MachinePath is where members and remote nodes serve their bmc.Identity.
const MachinePath = "/node/v1/machine"

// RecordsHandler serves a remote node's records. The caller guarantees that requests come from a member, which has authorized the user.
func RecordsHandler(node string, of Records) http.Handler {
	mux, what := http.NewServeMux(), "query remote node "+node
	handle := func(pattern string, answer func(*http.Request) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			reply, err := answer(r)
			if err == nil {
				err = writeReply(w, reply)
			}
			if err != nil {
				writeError(w, api.AsError(err, what, node))
			}
		})
	}
	handle("GET /v1/report", func(r *http.Request) (any, error) {
		span, err := parseSpan(r.URL.Query(), what)
		if err != nil {
			return nil, err
		}
		files, err := of.Report(r.Context(), span)
		return &api.ReportPart{Node: node, Files: nonNil(files)}, err
	})
	handle("GET /v1/traces", func(r *http.Request) (any, error) {
		files, err := of.Traces(r.Context(), r.FormValue("resource"), r.FormValue("file"))
		return &api.TracesReply{Files: nonNil(files)}, err
	})
	handle("GET /v1/jobs/{job}/log", func(r *http.Request) (any, error) {
		text, err := of.JobLog(r.Context(), r.PathValue("job"), r.FormValue("log"))
		return &api.JobLogReply{Node: node, Text: text}, err
	})
	handle("POST "+nodeLogsPath, func(r *http.Request) (any, error) { return readLog(r, of) })
	handle("GET /v1/audit/here", func(r *http.Request) (any, error) { return timedPart(r.Context(), of.AuditPart) })
	handle("GET "+MachinePath, func(*http.Request) (any, error) { return new(bmc.LocalIdentity("/")), nil })
	handle("/", func(*http.Request) (any, error) {
		return nil, api.Errorf(api.CodeRefused, what, "only full cluster nodes support this request")
	})
	return mux
}
