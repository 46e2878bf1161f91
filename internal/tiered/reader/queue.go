package reader

import "container/list"

// queue holds waiting jobs, and serves topics round-robin. So a consumer of a thousand partitions
// delays the consumer of another topic by only one job. The jobs of a topic keep their order. The
// zero value is an empty queue.
type queue struct {
	turns   list.List // elements are *topicJobs; the front is served next
	byTopic map[string]*topicJobs
	length  int
}

type topicJobs struct {
	topic string
	jobs  []*job
}

func (q *queue) push(j *job) {
	topic := j.segment.Partition.Topic
	t := q.byTopic[topic]
	if t == nil {
		if q.byTopic == nil {
			q.byTopic = map[string]*topicJobs{}
		}
		t = &topicJobs{topic: topic}
		q.byTopic[topic] = t
		q.turns.PushBack(t)
	}
	t.jobs = append(t.jobs, j)
	q.length++
}

// first returns the next job to run without removing it, or nil if the queue is empty.
func (q *queue) first() *job {
	if q.length == 0 {
		return nil
	}
	return q.turns.Front().Value.(*topicJobs).jobs[0]
}

// pop removes the first job.
func (q *queue) pop() {
	turn := q.turns.Front()
	t := turn.Value.(*topicJobs)
	t.jobs[0] = nil
	t.jobs = t.jobs[1:]
	q.length--
	if len(t.jobs) > 0 {
		q.turns.MoveToBack(turn)
		return
	}
	q.turns.Remove(turn)
	delete(q.byTopic, t.topic)
}
