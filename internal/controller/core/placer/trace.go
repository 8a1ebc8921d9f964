package placer

// Trace collects the placer's results during one request, for dry runs and explanations.
type Trace []Result

// Add records a result. A nil Trace discards it.
func (t *Trace) Add(r Result) {
	if t != nil {
		*t = append(*t, r)
	}
}

// Rows explains the decision on every pool. Few requests need the text, so it is built on demand.
func (t *Trace) Rows() []Row {
	var out []Row
	for i := range *t {
		out = append(out, Explain(&(*t)[i]).Rows...)
	}
	return out
}
