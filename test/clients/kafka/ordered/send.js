// Sends jobs at the defaults of KafkaJS: see ordered_queue.go.
import kafkajs from 'kafkajs';

const [address, jobs, ...topics] = process.argv.slice(2);
const producer = new kafkajs.Kafka({ brokers: [address], logLevel: kafkajs.logLevel.NOTHING }).producer();
await producer.connect();
for (const topic of topics) {
  for (const job of jobs.split(',')) {
    const messages = [{ key: job.split(':')[0], value: job }];
    await producer.send({ topic, messages }).catch((error) => console.log('refused', topic, error.message));
  }
}
await producer.disconnect();
