package bmc

import "time"

const (
	// The power state is polled at a tenth of the time that has passed since the command, within these bounds.
	pollMin = 20 * time.Millisecond
	pollMax = 500 * time.Millisecond
	// retryPause precedes another attempt after a failed query.
	retryPause = time.Second
	// resendAfter is when an IPMI packet counts as lost.
	resendAfter = time.Second
	// logoutWait bounds the wait for the reply to an IPMI logout, which delays a confirmation.
	logoutWait = 50 * time.Millisecond
	// sessionLogoutWait is the same for a Redfish session. It includes a TLS handshake.
	sessionLogoutWait = 3 * time.Second
	// rebootOnTime bounds the second half of a reboot: the node is fenced by then, and recovery waits.
	rebootOnTime = 10 * time.Second
	// identifyTime bounds asking the target for its identity.
	identifyTime = 8 * time.Second
	// An identity check that takes more than slowCheck serves the orders within checkLasts, which covers the wait for a turn of two nodes.
	slowCheck  = 500 * time.Millisecond
	checkLasts = 30 * time.Second
	// bodyMax bounds a Redfish response.
	bodyMax = 1 << 20
	// redirectsMax bounds the redirects of a Redfish request.
	redirectsMax = 3
)
