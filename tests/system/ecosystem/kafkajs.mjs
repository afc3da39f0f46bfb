// The scenario of ../kafka_ecosystem.py for kafkajs.
/* eslint-env node */
import {readFileSync} from "node:fs";
import kafkajs from "kafkajs";

const {brokers, topic, rounds, count} = JSON.parse(readFileSync(0));
const kafka = new kafkajs.Kafka({brokers, connectionTimeout: 30000, logLevel: kafkajs.logLevel.WARN, logCreator: () => ({log}) => console.error(log)});

async function using(client, work) {
	await client.connect();
	await work(client);
	await client.disconnect();
}

function producing(inTransaction, work) {
	const options = {idempotent: true, createPartitioner: kafkajs.Partitioners.DefaultPartitioner, transactionalId: inTransaction ? topic : undefined};
	return using(kafka.producer(options), async (producer) => work(inTransaction ? await producer.transaction() : producer));
}

function consume(groupId, inTransaction) {
	return using(kafka.consumer({groupId, maxWaitTimeInMs: 100}), async (consumer) => {
		const ends = new Map();
		let seen = 0;
		await consumer.subscribe({topic, fromBeginning: true});
		await new Promise((resolve) => consumer.run({autoCommit: false, eachMessage: ({partition, message: {offset, key, value, headers}}) => {
			console.log(JSON.stringify([partition, Number(offset), String(key), value && String(value), {codec: String(headers.codec)}]));
			ends.set(partition, {topic, partition, offset: String(Number(offset) + 1)});
			if (++seen === count)
				resolve();
		}}));
		if (!inTransaction)
			return consumer.commitOffsets([...ends.values()]);
		await producing(true, async (transaction) => {
			await transaction.sendOffsets({consumerGroupId: groupId, topics: [{topic, partitions: [...ends.values()]}]});
			await transaction.commit();
		});
	});
}

async function main() {
	await using(kafka.admin(), (admin) => admin.createTopics({topics: [{topic, numPartitions: 2, replicationFactor: 3}]}));
	for (const {codec, ending, records} of rounds) {
		await producing(ending, async (sender) => {
			const compression = {none: kafkajs.CompressionTypes.None, gzip: kafkajs.CompressionTypes.GZIP}[codec];
			await sender.send({topic, compression, messages: records.map((record) => ({...record, headers: {codec}}))});
			if (ending)
				await sender[ending]();
		});
	}
	await consume(`${topic}-plain`, false);
	await consume(`${topic}-transactional`, true);
}

main();
