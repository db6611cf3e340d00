package com.example;

import io.holdfast.spring.HoldfastListener;
import io.holdfast.spring.HoldfastTemplate;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

@Service
class SignUps {
  record Mail(String to) {}

  @Autowired JdbcClient db;
  @Autowired HoldfastTemplate jobs;

  @Transactional
  void signUp(String name) {
    db.sql("INSERT INTO users (name) VALUES (?)").param(name).update();
    jobs.enqueue("mail", new Mail(name));
  }

  @HoldfastListener("mail")
  void send(Mail mail) {
    System.out.println("welcome, " + mail.to());
  }
}
