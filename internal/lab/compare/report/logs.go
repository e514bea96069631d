package report

// logs returns a row for each load of the write-ahead logs: the rate of each one, and ours divided by each other one.
func (r Report) logs() string {
	if len(r.Cells) == 0 || r.Cells[0].LogStep == "" {
		return ""
	}
	t := newTable(logRecords.name)
	condition := r.Cells[0].Condition
	var ratioHeads []string
	for _, s := range r.Systems {
		t.head = append(t.head, s.Name)
		ratioHeads = append(ratioHeads, r.Systems[0].Name+" ÷ "+s.Name)
	}
	t.head = append(t.head, ratioHeads[1:]...) // the first system is ours
	for _, l := range r.loads(condition) {
		ours, _ := r.Find(condition, r.Systems[0].Name, l)
		row := []string{l.String()}
		var ratios []string
		for _, s := range r.Systems {
			c, _ := r.Find(condition, s.Name, l)
			row = append(row, number(c.PerSecond))
			ratios = append(ratios, ratio(ours.PerSecond/c.PerSecond))
		}
		t.row(append(row, ratios[1:]...)...)
	}
	return t.String()
}
