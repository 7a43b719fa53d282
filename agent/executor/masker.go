package executor

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"paceline/agent/cib"
	"paceline/agent/sys/durable"
	"paceline/resources"
	"paceline/resources/host/output"
	"paceline/resources/host/secret"
	"paceline/resources/host/statefile"
)

// givenMax bounds the values that are masked for one resource. The oldest and the newest are kept.
const givenMax = 2000

// givenSecrets holds every secret that a resource was given on this node since the boot. A service keeps using a value after it was
// changed, and its log outlasts it.
type givenSecrets struct {
	mu     sync.Mutex
	values map[string][]string // by primitive
	seal   cipher.AEAD         // of Config.Given
}

// loadGiven reads what earlier daemons of this boot have recorded. The values never reach the disk, and their key is only there.
func (e *Executor) loadGiven() {
	g := &e.given
	if g.values = map[string][]string{}; e.cfg.Given == "" {
		return
	}
	var key [32]byte
	if path := filepath.Join(e.cfg.Dir, "masked-key.json"); durable.ReadJSON(path, &key) != nil {
		_, _ = rand.Read(key[:])              // it cannot fail
		_ = statefile.Write(path, 0o600, key) // without it, the next daemon masks only current values
	}
	block, _ := aes.NewCipher(key[:]) // the size is valid
	g.seal, _ = cipher.NewGCMWithRandomNonce(block)
	var sealed []byte
	_ = durable.ReadJSON(e.cfg.Given, &sealed) // there is none after a boot
	if text, err := g.seal.Open(nil, nil, sealed, nil); err == nil {
		_ = json.Unmarshal(text, &g.values) // it is authenticated
	}
}

// noteSecrets records the secrets of a request, before its agent runs: referenced ones, and passwords within any parameter.
func (e *Executor) noteSecrets(req resources.Request) {
	values := append(output.Secrets(req), cib.CredentialsIn(req.Params)...)
	variables, _ := secret.Variables(req.Params["env"])
	for _, v := range variables {
		values = append(values, cib.Credentials(v.Name, v.Value)...)
	}
	values = slices.DeleteFunc(values, func(v string) bool { return secret.Is(v) || v == cib.Mask })
	g, id, added := &e.given, cib.BaseID(req.Resource), false
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, value := range values {
		if known := g.values[id]; !slices.Contains(known, value) {
			if len(known) >= givenMax {
				known = slices.Delete(known, givenMax/2, givenMax/2+1)
			}
			g.values[id], added = append(known, value), true
		}
	}
	if added && e.cfg.Given != "" {
		text, _ := json.Marshal(g.values) // strings cannot fail
		if err := statefile.Write(e.cfg.Given, 0o600, g.seal.Seal(nil, nil, text, nil)); err != nil {
			e.cfg.Logger.Warn("changed secrets may not be masked after a restart of the daemon", "cause", err)
		}
	}
}

// Given returns the secrets that any resource was given since the boot.
func (e *Executor) Given() []string {
	e.given.mu.Lock()
	defer e.given.mu.Unlock()
	return slices.Concat(slices.Collect(maps.Values(e.given.values))...)
}

// mask removes the secrets of all resources from an agent's result, and bounds it.
func (e *Executor) mask(out resources.Result) resources.Result {
	return (&resources.Request{Earlier: e.Given()}).HideIn(out).Trim()
}
