// Package scrape serves the metrics of package metrics over HTTP. It is separate so that the command line does not link Prometheus's
// library.
package scrape

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"paceline/agent/server/metrics"
	"paceline/resources/host/watch"
)

const (
	// scrapeMax bounds one scrape: Prometheus waits for ten seconds by default.
	scrapeMax = 8 * time.Second
	// scrapesMax bounds concurrent scrapes; more get status 503.
	scrapesMax = 4
	headerMax  = 5 * time.Second
	idleMax    = 5 * time.Minute
)

// Handler serves scrapes. It calls facts for each, and responds with status 503 if that fails.
func Handler(facts func(ctx context.Context) (*metrics.Facts, error), log *slog.Logger) http.Handler {
	limited := make(chan struct{}, scrapesMax)
	daemon := prometheus.NewRegistry()
	daemon.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case limited <- struct{}{}:
			defer func() { <-limited }()
		default:
			http.Error(w, "too many concurrent scrapes", http.StatusServiceUnavailable)
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), scrapeMax)
		defer cancel()
		f, err := facts(ctx)
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		own := prometheus.NewRegistry()
		own.MustRegister(collector{f})
		promhttp.HandlerFor(prometheus.Gatherers{own, daemon}, promhttp.HandlerOpts{ErrorLog: errorLog{log}}).ServeHTTP(w, r)
	})
}

type errorLog struct{ *slog.Logger }

func (l errorLog) Println(v ...any) { l.Warn("cannot export a metric", "err", v) }

// Serve serves only /metrics on l until ctx ends.
func Serve(ctx context.Context, l net.Listener, h http.Handler) error {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", h)
	s := &http.Server{Handler: mux, ReadHeaderTimeout: headerMax, ReadTimeout: headerMax, WriteTimeout: 2 * scrapeMax, IdleTimeout: idleMax,
		MaxHeaderBytes: 16 << 10}
	stop := watch.CloseWhenDone(ctx, s)
	defer stop()
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// collector collects the metrics of one scrape.
type collector struct{ f *metrics.Facts }

// Describe makes the collector unchecked: the set of metrics depends on which node is the coordinator.
func (collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(out chan<- prometheus.Metric) {
	for _, s := range metrics.Samples(c.f) {
		typ := prometheus.GaugeValue
		if s.Counter {
			typ = prometheus.CounterValue
		}
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc(s.Name, s.Help, s.Labels, nil), typ, s.Value, s.Values...)
	}
}
