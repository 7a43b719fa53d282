package bmc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/command/chassis"
	"github.com/bougou/go-ipmi/pkg/types"
)

// ipmi is a controller that speaks IPMI over LAN.
type ipmi struct {
	settings
	link *link // nil without a session
}

// The packets of a login, by their number.
const (
	sentCapabilities = 1
	sentOpenSession  = 2
)

// sessionRefusals are the RMCP+ statuses that concern the BMC's resources or the cipher suite, and not the credentials.
var sessionRefusals = []types.RmcpStatusCode{
	types.RmcpStatusCodeNoResToCreateSess, types.RmcpStatusCodeNoResToCreateSessAtRole, types.RmcpStatusCodeInvalidAuthAlg,
	types.RmcpStatusCodeInvalidIntegrityAlg, types.RmcpStatusCodeInvalidConfidentAlg, types.RmcpStatusCodeNoCipherSuiteMatch,
}

var errNoReply = errors.New("no reply; check the address, the network, and that IPMI over LAN is enabled")

// login opens a session. The library takes any packet for the reply to a step of the handshake, so none is resent: a handshake that stalls
// starts over on a new socket, and then waits as long as a slow BMC needs.
func (c *ipmi) login(ctx context.Context) error {
	err := errNoReply
	for _, wait := range []time.Duration{min(resendAfter, c.loginTimeout), c.loginTimeout} {
		for _, cipher := range c.ciphers {
			var l *link
			if l, err = c.dial(ctx); err != nil {
				return err
			}
			l.client.WithTimeout(wait).WithRetry(0).WithCipherSuiteID(types.CipherSuiteID(cipher))
			if err = l.run(ctx, func() error { return l.client.Connect(ctx) }); err == nil {
				l.client.WithTimeout(min(resendAfter, c.loginTimeout)).WithRetry(int((c.loginTimeout - 1) / resendAfter))
				c.link = l
				return nil
			}
			sent, answered := l.sent.Load(), l.answered.Load()
			l.close()
			status := types.RmcpStatusCode(l.status.Load())
			atCipher := c.lanplus && sent == sentOpenSession || slices.Contains(sessionRefusals, status)
			switch errno, unreachable := errors.AsType[syscall.Errno](err); {
			case unreachable:
				return fmt.Errorf("unreachable: %w", errno)
			case !answered && sent > sentOpenSession && !c.lanplus:
				err = errors.New("no reply to the login; IPMI 1.5 does not reply to a wrong password")
			case !answered:
				err = errNoReply
			case atCipher:
				err = fmt.Errorf("it refused a session with cipher suite %d: it may have too many sessions, or need another cipher (%s)", cipher, status)
			case sent == sentCapabilities:
				return fmt.Errorf("it refused to start a login: %w", err)
			case status != types.RmcpStatusCodeNoErrors:
				return fmt.Errorf("%s: %w", status, errLogin)
			default:
				return errLogin
			}
			if ctx.Err() != nil {
				return err
			}
			if !atCipher {
				break
			}
		}
	}
	return err
}

func (c *ipmi) dial(ctx context.Context) (*link, error) {
	session, err := client.NewClient("", 0, c.username, c.password)
	if err != nil {
		return nil, err
	}
	conn, err := new(net.Dialer).DialContext(ctx, "udp", c.address)
	if err != nil {
		return nil, err
	}
	l := &link{Conn: conn, client: session}
	session.WithUDPProxy(l)
	if !c.lanplus {
		session.WithInterface(client.InterfaceLan)
	}
	if c.operator {
		session.WithMaxPrivilegeLevel(types.PrivilegeLevelOperator)
	}
	return l, nil
}

// request runs f in a session, and drops a session in which the BMC has stopped answering.
func (c *ipmi) request(ctx context.Context, f func(*client.Client) error) error {
	if c.link == nil {
		if err := c.login(ctx); err != nil {
			return err
		}
	}
	l := c.link
	err := l.run(ctx, func() error { return f(l.client) })
	if reply, answered := types.IsResponseError(err); answered && reply.CompletionCode() == types.CodeNotSupported { // "in the present state"
		return refusal{err}
	}
	if err != nil {
		c.close()
	}
	return err
}

func (c *ipmi) state(ctx context.Context) (now state, err error) {
	err = c.request(ctx, func(s *client.Client) error {
		status, err := s.GetChassisStatus(ctx)
		if err != nil {
			return fmt.Errorf("read the power state: %w", err)
		}
		if now = off; status.PowerIsOn {
			now = on
		}
		return nil
	})
	return now, err
}

func (c *ipmi) set(ctx context.Context, want state) error {
	control := chassis.ChassisControlPowerDown
	if want == on {
		control = chassis.ChassisControlPowerUp
	}
	return c.request(ctx, func(s *client.Client) error {
		if _, err := s.ChassisControl(ctx, control); err != nil {
			return fmt.Errorf("power %s: %w", want, err)
		}
		return nil
	})
}

// identity reads the system GUID and the FRU inventory.
func (c *ipmi) identity(ctx context.Context, expected Identity) (id Identity, err error) {
	err = c.requestOptional(ctx, func(s *client.Client) error {
		reply, err := s.GetSystemGUID(ctx)
		if err == nil {
			id.UUID = formatUUID(reply.GUID[:])
		}
		return err
	})
	if err != nil || len(expected.serials()) == 0 || isMatch(compare(id, expected, "")) { // reading the inventory can take seconds
		return id, err
	}
	err = c.requestOptional(ctx, func(s *client.Client) error {
		fru, err := s.GetFRU(ctx, 0, "")
		if err != nil {
			return err
		}
		if fru.DeviceNotPresentReason == "Timeout" {
			return types.NewResponseError(types.CodeProcessTimeout, "reading the inventory timed out")
		}
		if p := fru.ProductInfoArea; p != nil {
			id.Serials = append(id.Serials, types.FRUFieldString(p.SerialNumberTypeLength, p.SerialNumber))
		}
		if b := fru.BoardInfoArea; b != nil {
			id.Serials = append(id.Serials, types.FRUFieldString(b.SerialNumberTypeLength, b.SerialNumber))
		}
		return nil
	})
	return id, err
}

// lacksData reports whether the error of an answered request says that the BMC will never give that data: it lacks the command, the data or the
// privilege, or the data is malformed. Any other completion code may be transient.
func lacksData(err error) bool {
	r, hasCode := types.IsResponseError(err)
	return !hasCode || slices.Contains([]types.CompletionCode{
		types.CodeInvalidCommand, types.CodeInvalidCommandForLUN, types.CodeParameterOutOfRange, types.CodeRequestedDataNotPresent,
		types.CodeRequestDataFieldInvalid, types.CodeIllegalCommand, types.CodeInsufficientPrivilege, types.CodeSubFnDisabled,
	}, r.CompletionCode())
}

// requestOptional is request for data that a BMC need not have.
func (c *ipmi) requestOptional(ctx context.Context, f func(*client.Client) error) error {
	return c.request(ctx, func(s *client.Client) error {
		if err := f(s); !c.link.answered.Load() || ctx.Err() != nil || !lacksData(err) {
			return err
		}
		return nil
	})
}

func (c *ipmi) close() {
	if c.link != nil {
		c.link.close()
		c.link = nil
	}
}
