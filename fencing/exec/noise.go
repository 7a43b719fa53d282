package exec

import "regexp"

// noise matches a warning of Python with the source line that follows it, and the timestamp of a line of the fence agents' log, which would
// make the same error look different every time.
var noise = regexp.MustCompile(`(?m)^\S+:\d+: \w*Warning: .*\n?(?:  .*\n?)?|^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3} `)
