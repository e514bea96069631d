package report

// clients returns a row for each load of the clients in other languages: the figures of ours, and those of its peer.
func (r Report) clients() string {
	t := newTable("load", "peer", "ours: values/s", "peer: values/s", "ours ÷ peer", "ours: CPU, µs", "peer: CPU, µs")
	t.words = 2
	for _, ours := range r.Cells {
		for _, peer := range r.Cells {
			if ours.Language != "" && ours.Ours && !peer.Ours && peer.Load == ours.Load {
				t.row(ours.Load.String(), peer.System, number(ours.PerSecond), number(peer.PerSecond), ratio(ours.Ratio), number(ours.CPU), number(peer.CPU))
			}
		}
	}
	return t.String()
}
