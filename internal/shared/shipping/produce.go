package shipping

import (
	"context"
	"runtime"

	"golang.org/x/sync/errgroup"
)

// position is the end of a frame in a source.
type position struct {
	frames int64
	// crc is the CRC-32C of a native stream up to this position.
	crc uint32
}

// job describes a frame to build, either from ranges of a volume or from raw bytes of a native stream.
type job struct {
	ranges []Extent
	raw    []byte
	end    position
	result chan frame
}

// producer builds the frames of a source in parallel. Its channels are short, so a slow consumer throttles
// reading.
type producer struct {
	src *Source
	// from is the position at which to resume. onSkipped is called with the size of each frame before that
	// position.
	from      position
	onSkipped func(int64)

	jobs, ordered chan job
	buffers       freeList
}

// run passes the frames to consume in order. The data of a frame is valid only until consume returns. The
// error is nil only if the source was read to its end.
func (p *producer) run(ctx context.Context, consume func(frame) error) error {
	workers := min(runtime.GOMAXPROCS(0), 4)
	p.jobs, p.ordered = make(chan job), make(chan job, workers)
	p.buffers = newFreeList(2*workers+4, maxFrameBytes)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		defer close(p.jobs)
		defer close(p.ordered)
		if p.src.Native != nil {
			return p.planNative(ctx)
		}
		return p.planExtents(ctx)
	})
	for range workers {
		g.Go(p.compress)
	}
	g.Go(func() error { return p.collect(ctx, consume) })
	return g.Wait()
}

func (p *producer) planExtents(ctx context.Context) error {
	c := cursor{remaining: p.src.Extents}
	for i := int64(0); ; i++ {
		ranges := c.next()
		if i < p.from.frames {
			p.onSkipped(totalBytes(ranges))
			continue
		}
		if len(ranges) == 0 && i > 0 {
			return nil
		}
		if err := p.submit(ctx, job{ranges: ranges, end: position{frames: i + 1}}); err != nil {
			return err
		}
	}
}

func (p *producer) submit(ctx context.Context, j job) error {
	j.result = make(chan frame, 1)
	for _, to := range []chan<- job{p.ordered, p.jobs} {
		select {
		case to <- j:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (p *producer) compress() error {
	e, err := newEncoder()
	if err != nil {
		return err
	}
	defer e.z.Close()
	for j := range p.jobs {
		j.result <- e.encode(p.src, j, p.buffers.get())
		p.buffers.put(j.raw)
	}
	return nil
}

func (p *producer) collect(ctx context.Context, consume func(frame) error) error {
	for j := range p.ordered {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case f := <-j.result:
			if f.err != nil {
				return f.err
			}
			if err := consume(f); err != nil {
				return err
			}
			p.buffers.put(f.data)
		}
	}
	return nil
}

// freeList reuses buffers. Allocating at the rate of a stream would double the memory use.
type freeList struct {
	free  chan []byte
	bytes int
}

func newFreeList(buffers, bytes int) freeList { return freeList{make(chan []byte, buffers), bytes} }

// get returns an empty buffer whose capacity is at least the list's buffer size.
func (l freeList) get() []byte {
	select {
	case b := <-l.free:
		return b[:0]
	default:
		return make([]byte, 0, l.bytes)
	}
}

func (l freeList) put(b []byte) {
	if cap(b) < l.bytes {
		return
	}
	select {
	case l.free <- b:
	default:
	}
}
