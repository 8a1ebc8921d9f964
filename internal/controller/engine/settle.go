package engine

import (
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Rule brings a change to its consequences: what became unnecessary is removed, what is
// missing is added. Rules are pure, and one that has nothing to do writes nothing.
type Rule struct {
	// Name says in errors what the rule does.
	Name  string
	Apply func(tx *model.Tx)
}

// maxRounds bounds how often all rules run for one change; two rounds are usual.
const maxRounds = 16

// Settle runs the rules in turn until none of them has anything to write any more, so that
// their order does not matter for what comes out. It fails, and names the rules, where two of
// them undo what the other one does.
func Settle(tx *model.Tx, rules []Rule) error {
	tx.Settling()
	var writers []string
	quiet := 0 // rules that have run since the last write
	for i := 0; quiet < len(rules); i++ {
		if i%len(rules) == 0 {
			if i == maxRounds*len(rules) {
				return fmt.Errorf("the rules come to no end; these still write after %d rounds: %s", maxRounds, strings.Join(writers, ", "))
			}
			writers = writers[:0]
		}
		rule, before := rules[i%len(rules)], tx.Writes()
		rule.Apply(tx)
		quiet++
		if tx.Writes() != before {
			quiet = 0
			writers = append(writers, rule.Name)
		}
	}
	return nil
}
