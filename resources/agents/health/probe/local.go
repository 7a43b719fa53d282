package probe

import (
	"context"
	"fmt"
	"net"

	"paceline/resources/agents/health/script"
	"paceline/resources/host/procfs"
)

// nameMax is the length of the kernel's names for processes and interfaces.
const nameMax = 15

func (p Probe) command(ctx context.Context) (string, error) {
	running, err := script.Command{Line: p.Target, User: p.User, Group: p.Group, Secure: p.Secure}.Start()
	if err != nil {
		return "", fmt.Errorf("run sh: %w", err)
	}
	if p.Started != nil {
		p.Started(running.Handle)
	}
	text, err := running.Wait(ctx)
	if err != nil {
		return "", fmt.Errorf("run sh: %w", err)
	}
	return text, nil
}

func (p Probe) process() error {
	all, err := procfs.List()
	if err != nil {
		return err
	}
	name := p.Target[:min(len(p.Target), nameMax)]
	for _, found := range all {
		if found.Name == name && !found.Ended() {
			return nil
		}
	}
	return fmt.Errorf("no process is named %s", p.Target)
}

func (p Probe) link() error {
	link, err := net.InterfaceByName(p.Target)
	switch {
	case err != nil:
		return fmt.Errorf("interface %s: %w", p.Target, err)
	case link.Flags&net.FlagUp == 0:
		return fmt.Errorf("interface %s is down", p.Target)
	case link.Flags&net.FlagRunning == 0:
		return fmt.Errorf("interface %s has no carrier", p.Target)
	}
	return nil
}
