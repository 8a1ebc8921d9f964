package schedule

import (
	"encoding/json"
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// scheduleLevels is like v1.ScheduleDetails. A schedule can be enabled or disabled at three levels: the
// controller, the resource group and the resource definition. The pointers distinguish "not set" from
// "disabled".
type scheduleLevels struct {
	RemoteName   string `json:"remote_name"`
	ScheduleName string `json:"schedule_name"`
	Ctrl         *bool  `json:"ctrl"`
	RscGrp       *bool  `json:"rsc_grp"`
	RscDfn       *bool  `json:"rsc_dfn"`
}

func showDetails(c *cli.Call, raw []byte) error {
	if c.Globals.MachineReadable {
		return c.PrintJSON(json.RawMessage(raw))
	}
	var l struct {
		Data []scheduleLevels `json:"data"`
	}
	if err := json.Unmarshal(raw, &l); err != nil {
		return fmt.Errorf("cannot decode the schedules of the resource: %w", err)
	}
	t := c.Table().Columns("Remote", "Schedule", "Resource-Definition", "Resource-Group", "Controller")
	for _, d := range l.Data {
		decided := false
		rd := levelCell(d.RscDfn, &decided)
		rg := levelCell(d.RscGrp, &decided)
		t.Row(table.Text(d.RemoteName), table.Text(d.ScheduleName), rd, rg, levelCell(d.Ctrl, &decided))
	}
	return t.Render(c.Env.Out)
}
