package engine

import (
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Rule completes a change with its consequences: it removes objects that became unnecessary and adds missing
// ones. A rule is pure, and writes nothing if it has nothing to do.
type Rule struct {
	// Name identifies the rule in error messages.
	Name  string
	Apply func(tx *model.Tx)
}

// maxRounds limits how often all rules run for one change. Two rounds are typical.
const maxRounds = 16

// Settle runs the rules in turn until none of them writes anything, so that the result does not depend on
// their order. If rules keep undoing each other's changes, it returns an error that names them.
func Settle(tx *model.Tx, rules []Rule) error {
	tx.StartRules()
	var writers []string
	quiet := 0 // rules that have run since the last write
	for i := 0; quiet < len(rules); i++ {
		if i%len(rules) == 0 {
			if i == maxRounds*len(rules) {
				return fmt.Errorf("the rules do not converge; these rules still write after %d rounds: %s",
					maxRounds, strings.Join(writers, ", "))
			}
			writers = writers[:0]
		}
		rule, before := rules[i%len(rules)], tx.WriteCount()
		rule.Apply(tx)
		quiet++
		if tx.WriteCount() != before {
			quiet = 0
			writers = append(writers, rule.Name)
		}
	}
	return nil
}
