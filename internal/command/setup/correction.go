package setup

import "fmt"

// A Correction is an error that suggests the answer that the user probably meant.
type Correction struct {
	Fault  error
	Answer string
}

// correct returns an error that describes the problem and suggests answer instead.
func correct(answer, format string, args ...any) error {
	return &Correction{fmt.Errorf(format, args...), answer}
}

func (c *Correction) Error() string { return fmt.Sprintf("%v; write %s", c.Fault, c.Answer) }

func (c *Correction) Unwrap() error { return c.Fault }
