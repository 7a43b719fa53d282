package stonith

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"paceline/fencing"
	"paceline/resources/host/output"
)

// hide masks secrets in a driver's error, which may be nil. It spares the fixed phrases by which the coordinator and the CLI classify the
// error: the verdict on a device must not depend on the words in a secret.
func hide(ctx context.Context, err error, own []string) error {
	if match, ok := errors.AsType[fencing.Match](err); ok {
		return match
	}
	for _, phrase := range []string{fencing.ErrPowerOff.Error(), fencing.ErrUnidentified.Error(), fencing.OtherMachine, fencing.NotListed, fencing.LoginRejected, fencing.CertificateUntrusted, fencing.IdentityCheck} {
		if before, after, found := strings.Cut(fmt.Sprint(err), phrase); found {
			return errors.New(output.Hide(ctx, before, own...) + phrase + output.Hide(ctx, after, own...))
		}
	}
	return output.HideError(ctx, err, own...)
}
