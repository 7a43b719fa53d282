package status

import (
	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/resources/extension"
)

// Validation holds the problems that depend on the configuration alone.
type Validation struct{ general, parameters []api.Problem }

// Validate validates a configuration. review may be nil.
func Validate(c *cib.Configuration, review ParameterReview) *Validation {
	v := &Validation{}
	for _, p := range cib.ValidateConfiguration(c) {
		v.general = append(v.general, extension.ConfigurationProblem(p))
	}
	if review != nil {
		v.parameters = review.Problems(c)
	}
	return v
}
