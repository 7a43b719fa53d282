package explorer

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The number of members in a scenario.
const (
	nodesMin = 2
	nodesMax = 9
)

// Scenario is a configuration and the steps that are played on it. As text, it has one item on each line:
//
//	# a comment
//	seed 7
//	nodes 3
//	conf primitive a ocf:x:S params svc=a op monitor interval=10s
//	do standby n1
type Scenario struct {
	Seed          uint64 // selects the durations of operations and the personalities of agents
	Nodes         int    // the members are n1, n2, ...
	Configuration []string
	Steps         []Step
}

// Step is an operator's command, a fault or a pause; see verbs.
type Step struct {
	Verb string
	Args []string
}

func (s Step) String() string { return strings.Join(append([]string{s.Verb}, s.Args...), " ") }

// arg returns an argument, or "" if it was left out.
func (s Step) arg(i int) string {
	if i < len(s.Args) {
		return s.Args[i]
	}
	return ""
}

// Parse reads a scenario. It does not check the configuration, which Run leaves to the product.
func Parse(text string) (Scenario, error) {
	s := Scenario{Nodes: 3}
	for i, line := range strings.Split(text, "\n") {
		if err := s.parseLine(strings.Fields(line)); err != nil {
			return Scenario{}, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return s, nil
}

func (s *Scenario) parseLine(words []string) (err error) {
	if len(words) == 0 || strings.HasPrefix(words[0], "#") {
		return nil
	}
	switch rest := strings.Join(words[1:], " "); words[0] {
	case "seed":
		if s.Seed, err = strconv.ParseUint(rest, 10, 64); err != nil {
			return fmt.Errorf("invalid seed %q: expected a number", rest)
		}
	case "nodes":
		if s.Nodes, err = strconv.Atoi(rest); err != nil || s.Nodes < nodesMin || s.Nodes > nodesMax {
			return fmt.Errorf("invalid number of nodes %q: use %d to %d", rest, nodesMin, nodesMax)
		}
	case "conf":
		if rest == "" {
			return errors.New("conf needs a statement in the crm language")
		}
		s.Configuration = append(s.Configuration, rest)
	case "do":
		step, err := parseStep(words[1:])
		s.Steps = append(s.Steps, step)
		return err
	default:
		return fmt.Errorf("unknown keyword %q: use seed, nodes, conf or do", words[0])
	}
	return nil
}

func parseStep(words []string) (Step, error) {
	if len(words) == 0 {
		return Step{}, errors.New("a step is missing")
	}
	step := Step{Verb: words[0], Args: words[1:]}
	if step.Verb == "neutral" {
		_, err := step.parts()
		return step, err
	}
	v, known := verbs[step.Verb]
	if !known {
		return step, fmt.Errorf("unknown step %q: docs/contributing/explorer.md lists the steps", step.Verb)
	}
	if !fitsUsage(step.Args, strings.Fields(v.usage)) {
		return step, fmt.Errorf("invalid step %q: expected %s %s", step, step.Verb, v.usage)
	}
	return step, nil
}

// parts splits the arguments of a neutral step into the steps that "then" separates.
func (s Step) parts() (parts []Step, _ error) {
	for rest := append(slices.Clone(s.Args), "then"); len(rest) > 0; {
		end := slices.Index(rest, "then")
		if rest[0] == "neutral" {
			return nil, errors.New("neutral steps cannot be nested")
		}
		part, err := parseStep(rest[:end])
		if err != nil {
			return nil, err
		}
		parts, rest = append(parts, part), rest[end+1:]
	}
	return parts, nil
}

// fitsUsage checks arguments against words such as NODE, [COUNT], on|off and TEXT...
func fitsUsage(args, usage []string) bool {
	for i, word := range usage {
		if i == len(args) {
			return strings.HasPrefix(word, "[")
		}
		word = strings.Trim(word, "[]")
		switch _, duration := durationOf(args[i]); {
		case word == "TEXT...":
			return true
		case word == "COUNT" && countOf(args[i]) < 0, word == "TIME" && !duration:
			return false
		case word == strings.ToLower(word) && !slices.Contains(strings.Split(word, "|"), args[i]):
			return false
		}
	}
	return len(args) == len(usage)
}

func (s Scenario) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d\nnodes %d\n", s.Seed, s.Nodes)
	for _, line := range s.Configuration {
		fmt.Fprintln(&b, "conf", line)
	}
	for _, step := range s.Steps {
		fmt.Fprintln(&b, "do", step)
	}
	return b.String()
}
