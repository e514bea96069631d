package pages

// LargeKey is the key of a large value in its own bucket. Package kv defines
// which values are large.
const LargeKey = "v"

// Values is like Each for a bucket of values. For a large value it visits the value with the key
// of its bucket, instead of the bucket.
func (w *Walk) Values(t Tree, from []byte, visit func(*Element) error) error {
	return w.Each(t, from, func(e *Element) error {
		if e.Bucket {
			return w.large(e, visit)
		}
		return visit(e)
	})
}

// large visits the large value whose bucket is in e.
func (w *Walk) large(e *Element, visit func(*Element) error) error {
	t, err := e.Tree()
	switch {
	case err != nil:
		w.problemf(e.Entry, "the bucket of the large value with key %x: %v", e.Key, err)
		return nil
	case t.Inline():
		w.problemf(e.Entry, "the large value with key %x is kept in the page of its name", e.Key)
		return nil
	case t.Sequence != 0:
		w.problemf(e.ValueAt(), "the bucket of the large value with key %x has the sequence %d: none is ever set", e.Key, t.Sequence)
	}
	found := false
	err = w.Each(t, nil, func(value *Element) error {
		if found || value.Bucket || string(value.Key) != LargeKey {
			w.problemf(value.At, "key %x does not belong in the bucket of the large value with key %x", value.Key, e.Key)
			return nil
		}
		found, value.Key = true, e.Key
		return visit(value)
	})
	if err == nil && !found {
		w.problemf(e.Entry, "the large value with key %x is missing", e.Key)
	}
	return err
}
